<?xml version="1.0" encoding="UTF-8"?>
<!-- Only names the library. Java runs Bloom.java from its source. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>apex.test</groupId>
  <artifactId>redisson-bloom</artifactId>
  <version>0</version>
  <prerequisites>
    <maven>3.10</maven>
  </prerequisites>
  <properties>
    <maven.compiler.release>25</maven.compiler.release>
  </properties>
  <dependencies>
    <dependency>
      <groupId>org.redisson</groupId>
      <artifactId>redisson</artifactId>
      <version>4.8.0</version>
    </dependency>
  </dependencies>
</project>
