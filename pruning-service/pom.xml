<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.coppice</groupId>
    <artifactId>coppice</artifactId>
    <version>0.1.0-SNAPSHOT</version>
  </parent>
  <artifactId>coppice-pruning-service</artifactId>
  <name>Coppice: pruning service</name>
  <description>Micronaut service: folds the aggregates, decides the masks, publishes masks and checkpoints, evaluates.</description>

  <dependencies>
    <dependency>
      <groupId>io.coppice</groupId>
      <artifactId>coppice-run</artifactId>
    </dependency>
    <dependency>
      <groupId>io.coppice</groupId>
      <artifactId>coppice-service-micronaut</artifactId>
    </dependency>
    <!-- Computes dense linear layers when models are evaluated. 'coppice predict' gets it from here, too. -->
    <dependency>
      <groupId>org.nd4j</groupId>
      <artifactId>nd4j-native</artifactId>
      <scope>runtime</scope>
    </dependency>
    <dependency>
      <groupId>org.nd4j</groupId>
      <artifactId>nd4j-native</artifactId>
      <classifier>${nd4j.platform}</classifier>
      <scope>runtime</scope>
    </dependency>
    <dependency>
      <groupId>io.coppice</groupId>
      <artifactId>coppice-embedded</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.coppice</groupId>
      <artifactId>coppice-schemas</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.coppice</groupId>
      <artifactId>coppice-planner</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>
</project>
