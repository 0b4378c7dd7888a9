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
  <artifactId>coppice-fuzz-tests</artifactId>
  <name>Coppice: fuzz tests</name>
  <!-- Jazzer's agent stays in the JVM and rewrites classes, so this module has no other tests. -->
  <description>Fuzzes what parses a partner's bytes.</description>

  <properties>
    <jazzer.hooks>true</jazzer.hooks>
  </properties>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <systemPropertyVariables>
            <jazzer.hooks>${jazzer.hooks}</jazzer.hooks>
          </systemPropertyVariables>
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
          <groupId>com.code-intelligence</groupId>
          <artifactId>jazzer-junit</artifactId>
          <version>${jazzer.version}</version>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>io.coppice</groupId>
          <artifactId>coppice-aggregator-streams</artifactId>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>io.coppice</groupId>
          <artifactId>coppice-audit</artifactId>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>io.coppice</groupId>
          <artifactId>coppice-embedded</artifactId>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>io.coppice</groupId>
          <artifactId>coppice-relay</artifactId>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>io.coppice</groupId>
          <artifactId>coppice-schemas</artifactId>
          <type>test-jar</type>
          <scope>test</scope>
        </dependency>
      </dependencies>
    </profile>
    <!-- A replay needs no agent, which would take several seconds to start. -->
    <profile>
      <id>replay</id>
      <activation>
        <property><name>!env.JAZZER_FUZZ</name></property>
      </activation>
      <properties>
        <jazzer.hooks>false</jazzer.hooks>
      </properties>
    </profile>
  </profiles>
</project>
