<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Spring for Apache Kafka, with the client that it brings. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>samsa</groupId>
  <artifactId>compat-spring</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.springframework.kafka</groupId>
      <artifactId>spring-kafka</artifactId>
      <version>4.2.1</version>
    </dependency>
  </dependencies>
</project>
