<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- The server of an Apache Kafka 3.x release, as published, and the logging backend of those releases. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>samsa</groupId>
  <artifactId>compat-kafka-3</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka_2.13</artifactId>
      <version>${kafka.version}</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-reload4j</artifactId>
      <version>1.7.36</version>
    </dependency>
  </dependencies>
</project>
