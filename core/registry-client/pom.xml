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
  <artifactId>coppice-registry-client</artifactId>
  <name>Coppice: registry client</name>
  <description>Confluent's client of the schema registry, relocated to io.coppice.shaded.</description>

  <dependencies>
    <!-- The client is not on Maven Central, but Flink ships it.
         For a new version, update META-INF/NOTICE and deploy/notices/libraries.yaml. -->
    <dependency>
      <groupId>org.apache.flink</groupId>
      <artifactId>flink-sql-avro-confluent-registry</artifactId>
      <optional>true</optional>
    </dependency>
    <!-- The client uses these two instead of Flink's older copies. -->
    <dependency>
      <groupId>org.apache.avro</groupId>
      <artifactId>avro</artifactId>
    </dependency>
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-databind</artifactId>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-shade-plugin</artifactId>
        <version>3.6.2</version>
        <executions>
          <execution>
            <phase>generate-resources</phase>
            <goals>
              <goal>shade</goal>
            </goals>
            <configuration>
              <outputFile>${project.build.directory}/relocated.zip</outputFile>
              <createDependencyReducedPom>false</createDependencyReducedPom>
              <artifactSet>
                <includes>
                  <include>org.apache.flink:flink-sql-avro-confluent-registry</include>
                </includes>
                <excludes>
                  <exclude>io.coppice:*</exclude>
                </excludes>
              </artifactSet>
              <filters>
                <filter>
                  <artifact>org.apache.flink:*</artifact>
                  <includes>
                    <include>**/shaded/io/confluent/**</include>
                    <include>**/shaded/org/apache/kafka/common/**</include>
                    <include>com/google/**</include>
                    <include>META-INF/services/*.confluent.*</include>
                  </includes>
                  <!-- It needs Kafka's settings and security, but not its protocol. -->
                  <excludes>
                    <exclude>**/kafka/common/message/**</exclude>
                    <exclude>**/kafka/common/requests/**</exclude>
                  </excludes>
                </filter>
              </filters>
              <relocations>
                <relocation>
                  <pattern>org.apache.flink.avro.registry.confluent.shaded.io.confluent</pattern>
                  <shadedPattern>io.coppice.shaded.confluent</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>org.apache.flink.avro.registry.confluent.shaded.org.apache.kafka</pattern>
                  <shadedPattern>io.coppice.shaded.kafka</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>com.google</pattern>
                  <shadedPattern>io.coppice.shaded.google</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>org.apache.flink.avro.shaded.com</pattern>
                  <shadedPattern>com</shadedPattern>
                </relocation>
                <relocation>
                  <pattern>org.apache.flink.avro.shaded.org</pattern>
                  <shadedPattern>org</shadedPattern>
                </relocation>
              </relocations>
              <transformers>
                <transformer implementation="org.apache.maven.plugins.shade.resource.ServicesResourceTransformer"/>
              </transformers>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <!-- Other modules need the classes before the phase "package".
           They keep their old dates, so nothing is compiled twice. -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <executions>
          <execution>
            <phase>process-resources</phase>
            <goals>
              <goal>run</goal>
            </goals>
            <configuration>
              <target>
                <unzip src="${project.build.directory}/relocated.zip" dest="${project.build.outputDirectory}"/>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- Maven Central wants a jar of Javadoc even from a module without sources. -->
    <profile>
      <id>release</id>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-jar-plugin</artifactId>
            <executions>
              <execution>
                <id>javadoc</id>
                <goals>
                  <goal>jar</goal>
                </goals>
                <configuration>
                  <classifier>javadoc</classifier>
                  <classesDirectory>src/main/resources</classesDirectory>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
