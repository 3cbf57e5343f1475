<?xml version="1.0" encoding="UTF-8"?>
<!-- Only names the library. Java runs Jobs.java from its source. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>apex.test</groupId>
  <artifactId>jedis-jobs</artifactId>
  <version>0</version>
  <prerequisites>
    <maven>3.10</maven>
  </prerequisites>
  <properties>
    <maven.compiler.release>25</maven.compiler.release>
  </properties>
  <dependencies>
    <dependency>
      <groupId>redis.clients</groupId>
      <artifactId>jedis</artifactId>
      <!-- The test needs a Jedis that names no library. Version 8 names itself. -->
      <version>6.2.0</version>
    </dependency>
  </dependencies>
</project>
