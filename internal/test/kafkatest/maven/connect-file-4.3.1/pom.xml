<?xml version="1.0" encoding="UTF-8"?>
<!-- Apache's file sink, as a plugin of Kafka Connect. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>lockstep.test</groupId>
  <artifactId>connect-file</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <properties>
    <excludeTransitive>true</excludeTransitive>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>connect-file</artifactId>
      <version>4.3.1</version>
    </dependency>
  </dependencies>
</project>
