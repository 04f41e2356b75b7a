<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>moldau</groupId><artifactId>apicurio-serdes</artifactId><version>1</version>
  <properties>
    <apicurio>3.1.7</apicurio>
  </properties>
  <dependencies>
    <dependency><groupId>io.apicurio</groupId><artifactId>apicurio-registry-avro-serde-kafka</artifactId><version>${apicurio}</version></dependency>
    <dependency><groupId>io.apicurio</groupId><artifactId>apicurio-registry-protobuf-serde-kafka</artifactId><version>${apicurio}</version></dependency>
    <dependency><groupId>io.apicurio</groupId><artifactId>apicurio-registry-jsonschema-serde-kafka</artifactId><version>${apicurio}</version></dependency>
  </dependencies>
</project>
