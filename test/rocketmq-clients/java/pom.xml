<!-- Only names the jars to download. The profile and `client.version` are given on the command line. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>quire</groupId>
  <artifactId>rocketmq-clients-test</artifactId>
  <version>1</version>
  <profiles>
    <profile>
      <id>rocketmq-client-java</id>
      <dependencies>
        <dependency><groupId>org.apache.rocketmq</groupId><artifactId>rocketmq-client-java</artifactId><version>${client.version}</version></dependency>
        <dependency><groupId>com.google.code.gson</groupId><artifactId>gson</artifactId><version>2.15.0</version></dependency>
      </dependencies>
    </profile>
    <profile>
      <id>rocketmq</id>
      <dependencies>
        <dependency><groupId>org.apache.rocketmq</groupId><artifactId>rocketmq-proxy</artifactId><version>${client.version}</version></dependency>
        <dependency><groupId>org.apache.rocketmq</groupId><artifactId>rocketmq-namesrv</artifactId><version>${client.version}</version></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
