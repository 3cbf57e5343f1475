<?xml version="1.0" encoding="UTF-8"?>
<!-- Only names the library. Java runs Jobs.java from its source. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>apex.test</groupId>
  <artifactId>jedis-jobs</artifactId>
  <version>0</version>
  <dependencies>
    <dependency>
      <groupId>redis.clients</groupId>
      <artifactId>jedis</artifactId>
      <version>6.2.0</version>
    </dependency>
  </dependencies>
</project>
