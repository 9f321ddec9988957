<?xml version="1.0" encoding="UTF-8"?>
<!-- Confluent's Parallel Consumer, with the Kafka client that it was released for. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>lockstep.test</groupId>
  <artifactId>parallel-consumer-job</artifactId>
  <version>0.5.3.2</version>
  <packaging>pom</packaging>
  <properties>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>
  <dependencies>
    <dependency>
      <groupId>io.confluent.parallelconsumer</groupId>
      <artifactId>parallel-consumer-core</artifactId>
      <version>0.5.3.2</version>
    </dependency>
  </dependencies>
</project>
