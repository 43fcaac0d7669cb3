<!-- Only names the jars to download. The profile and `client.version` are given on the command line. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>quire</groupId>
  <artifactId>rocketmq-remoting-clients-test</artifactId>
  <version>1</version>
  <profiles>
    <profile>
      <id>rocketmq-client</id>
      <dependencies>
        <dependency><groupId>org.apache.rocketmq</groupId><artifactId>rocketmq-client</artifactId><version>${client.version}</version></dependency>
        <dependency><groupId>com.google.code.gson</groupId><artifactId>gson</artifactId><version>2.15.0</version></dependency>
      </dependencies>
    </profile>
    <profile>
      <!-- Release 4 has the classes for credentials in a jar of their own. -->
      <id>rocketmq-client-4</id>
      <dependencies>
        <dependency><groupId>org.apache.rocketmq</groupId><artifactId>rocketmq-client</artifactId><version>${client.version}</version></dependency>
        <dependency><groupId>org.apache.rocketmq</groupId><artifactId>rocketmq-acl</artifactId><version>${client.version}</version></dependency>
        <dependency><groupId>com.google.code.gson</groupId><artifactId>gson</artifactId><version>2.15.0</version></dependency>
      </dependencies>
    </profile>
    <profile>
      <id>rocketmq-spring-boot-starter</id>
      <dependencies>
        <dependency><groupId>org.apache.rocketmq</groupId><artifactId>rocketmq-spring-boot-starter</artifactId><version>${client.version}</version></dependency>
        <dependency><groupId>com.google.code.gson</groupId><artifactId>gson</artifactId><version>2.15.0</version></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
