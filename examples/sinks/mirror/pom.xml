<!-- Copies MirrorMaker's jars into the folder jars, beside this file. The rest of Kafka Connect comes from the release's libs. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>moldau</groupId>
  <artifactId>mirror-maker</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>connect-mirror</artifactId><version>4.3.1</version></dependency>
  </dependencies>
  <build>
    <defaultGoal>dependency:copy-dependencies</defaultGoal>
    <plugins>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.11.0</version>
        <configuration>
          <outputDirectory>${project.basedir}/jars</outputDirectory>
          <includeArtifactIds>connect-mirror,connect-mirror-client,argparse4j</includeArtifactIds>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
