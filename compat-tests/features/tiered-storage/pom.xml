<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- The jar with LocalTieredStorage, the only store that Apache Kafka publishes. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>samsa</groupId>
  <artifactId>compat-tiered-storage</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka-storage</artifactId>
      <version>${kafka.version}</version>
      <classifier>test-fixtures</classifier>
      <exclusions>
        <exclusion>
          <groupId>*</groupId>
          <artifactId>*</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
  </dependencies>
</project>
