<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Kafka Connect with its file connectors, and MirrorMaker. 4.3.1 is the last release with these two on Maven Central. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>samsa</groupId>
  <artifactId>compat-connect</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>connect-file</artifactId>
      <version>4.3.1</version>
    </dependency>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>connect-mirror</artifactId>
      <version>4.3.1</version>
    </dependency>
    <dependency>
      <groupId>org.apache.logging.log4j</groupId>
      <artifactId>log4j-slf4j-impl</artifactId>
      <version>2.25.1</version>
    </dependency>
  </dependencies>
</project>
