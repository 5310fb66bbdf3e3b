<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>org.themisdb</groupId>
    <artifactId>themisdb-java</artifactId>
    <version>0.2.0</version>
  </parent>

  <artifactId>conformance</artifactId>
  <description>Runs the cases of conformance/sdk with the Java client</description>

  <dependencies>
    <dependency>
      <groupId>org.themisdb</groupId>
      <artifactId>themisdb</artifactId>
      <version>${project.version}</version>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <phase>package</phase>
            <goals>
              <goal>copy-dependencies</goal>
            </goals>
            <configuration>
              <outputDirectory>${project.build.directory}/lib</outputDirectory>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
