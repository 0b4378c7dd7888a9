<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.coppice</groupId>
    <artifactId>coppice</artifactId>
    <version>0.1.0-SNAPSHOT</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>coppice-system-tests</artifactId>
  <name>Coppice: system tests</name>
  <description>Tests that need a whole ring: brokers, aggregators, pruning services and agents.</description>

  <properties>
    <!-- Classes that run at once. Three keep two slow cores busy. More would only add polling. -->
    <test.classes>3</test.classes>
    <!-- Most time goes into Kafka, which never gets to the optimising compiler, so its profiles are wasted.
         Do not copy this to tests of convolutions: without profiles, they are several times slower. -->
    <test.jvm.compiler>${test.jvm.arithmetic} -XX:-C1ProfileBranches -XX:-C1ProfileCalls -XX:-C1ProfileVirtualCalls -XX:-C1ProfileCheckcasts -XX:-C1ProfileInlinedCalls</test.jvm.compiler>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.coppice</groupId>
      <artifactId>coppice-console</artifactId>
      <version>${project.version}</version>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.coppice</groupId>
      <artifactId>coppice-console</artifactId>
      <version>${project.version}</version>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.coppice</groupId>
      <artifactId>coppice-audit</artifactId>
      <version>${project.version}</version>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.coppice</groupId>
      <artifactId>coppice-learning</artifactId>
      <version>${project.version}</version>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.coppice</groupId>
      <artifactId>coppice-schemas</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.nd4j</groupId>
      <artifactId>protobuf</artifactId>
      <version>${nd4j.version}</version>
      <scope>test</scope>
    </dependency>
    <!-- The console tools of docs/predict.md. The broker brings their libraries. -->
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka-tools</artifactId>
      <version>${kafka.version}</version>
      <scope>test</scope>
      <exclusions>
        <exclusion>
          <groupId>*</groupId>
          <artifactId>*</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <!-- Partners collect garbage to keep their own process small; here that would halt all tests. -->
          <argLine>${test.jvm.args} ${test.jvm.compiler} -Xms2g -XX:+DisableExplicitGC</argLine>
          <additionalClasspathElements combine.children="append">
            <additionalClasspathElement>${maven.multiModuleProjectDirectory}/federation/embedded/target/confluent-serde</additionalClasspathElement>
          </additionalClasspathElements>
          <!-- These tests wait a lot, so several classes run at once. They share a JVM, which loads and compiles Kafka only once. -->
          <properties>
            <configurationParameters>
              junit.jupiter.execution.parallel.enabled = true
              junit.jupiter.execution.parallel.mode.classes.default = concurrent
              junit.jupiter.execution.parallel.config.strategy = fixed
              junit.jupiter.execution.parallel.config.fixed.parallelism = ${test.classes}
              junit.jupiter.execution.parallel.config.fixed.max-pool-size = ${test.classes}
              junit.jupiter.testclass.order.default = org.junit.jupiter.api.ClassOrderer$OrderAnnotation
            </configurationParameters>
          </properties>
        </configuration>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <id>with-tests</id>
      <activation>
        <property><name>!maven.test.skip</name></property>
      </activation>
      <dependencies>
        <dependency>
          <groupId>io.coppice</groupId>
          <artifactId>coppice-page</artifactId>
          <version>${project.version}</version>
          <type>test-jar</type>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>com.microsoft.playwright</groupId>
          <artifactId>playwright</artifactId>
          <scope>test</scope>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <id>tagged-tests</id>
      <activation>
        <property><name>tags</name></property>
      </activation>
      <build>
        <plugins>
          <!-- The registry of docker-compose.yml, for ApicurioTest.
               This version of the plugin needs none of its POMs. -->
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-dependency-plugin</artifactId>
            <version>2.10</version>
            <executions>
              <execution>
                <id>unpack-apicurio</id>
                <phase>process-test-resources</phase>
                <goals>
                  <goal>unpack</goal>
                </goals>
                <configuration>
                  <skip>false</skip> <!-- .ci/run skips the plugin's other executions -->
                  <artifact>io.apicurio:apicurio-registry-app:3.3.3:tar.gz:all</artifact>
                  <outputDirectory>${project.build.directory}/apicurio</outputDirectory>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
