<!-- Only names the jars to download. The profile and `client.version` are given on the command line. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>quire</groupId>
  <artifactId>amqp-clients-test</artifactId>
  <version>1</version>
  <profiles>
    <profile>
      <id>spring-rabbit</id>
      <dependencies>
        <dependency><groupId>org.springframework.amqp</groupId><artifactId>spring-rabbit</artifactId><version>${client.version}</version></dependency>
      </dependencies>
    </profile>
    <profile>
      <id>spring-cloud-stream</id>
      <dependencies>
        <dependency><groupId>org.springframework.cloud</groupId><artifactId>spring-cloud-stream-binder-rabbit</artifactId><version>${client.version}</version></dependency>
        <!-- Without Spring Boot's parent, Maven chooses a version that Logback refuses. -->
        <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>2.0.20</version></dependency>
      </dependencies>
    </profile>
    <profile>
      <id>perf-test</id>
      <dependencies>
        <dependency><groupId>com.rabbitmq</groupId><artifactId>perf-test</artifactId><version>${client.version}</version></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
