<!-- Only names the jars to download. The profile and `client.version` are given on the command line. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>quire</groupId>
  <artifactId>mqtt-clients-test</artifactId>
  <version>1</version>
  <profiles>
    <profile>
      <id>hivemq-mqtt-client</id>
      <dependencies>
        <dependency><groupId>com.hivemq</groupId><artifactId>hivemq-mqtt-client</artifactId><version>${client.version}</version></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
