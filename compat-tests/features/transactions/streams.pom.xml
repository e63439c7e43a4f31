<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Kafka Streams, as published. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>samsa</groupId>
  <artifactId>compat-streams</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka-streams</artifactId>
      <version>${kafka.version}</version>
    </dependency>
    <dependency>
      <groupId>org.apache.logging.log4j</groupId>
      <artifactId>log4j-slf4j-impl</artifactId>
      <version>2.26.1</version>
    </dependency>
  </dependencies>
</project>
