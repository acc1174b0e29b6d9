<?xml version="1.0" encoding="UTF-8"?>
<!-- Checkstyle for the Java test programs; tests/clients/check runs it. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>fencepost</groupId>
  <artifactId>checkstyle</artifactId>
  <version>0</version>
  <packaging>pom</packaging>
  <build>
    <directory>../../../target/clients/checkstyle</directory>
    <plugins>
      <plugin>
        <artifactId>maven-checkstyle-plugin</artifactId>
        <version>3.6.0</version>
        <dependencies>
          <dependency>
            <groupId>com.puppycrawl.tools</groupId>
            <artifactId>checkstyle</artifactId>
            <version>14.6.0</version>
          </dependency>
        </dependencies>
        <configuration>
          <sourceDirectories>
            <directory>${project.basedir}/../java</directory>
            <directory>${project.basedir}/../../../checker/bench/src</directory>
            <directory>${project.basedir}/../../../conformance/classes/driver</directory>
            <directory>${project.basedir}/../../../conformance/reproductions</directory>
            <directory>${project.basedir}/../applications</directory>
          </sourceDirectories>
          <inputEncoding>UTF-8</inputEncoding>
          <checkstyleRules>
            <module name="Checker">
              <module name="FileTabCharacter"/>
              <module name="LineLength">
                <property name="max" value="130"/>
              </module>
              <module name="TreeWalker">
                <module name="AvoidStarImport"/>
                <module name="ConstantName"/>
                <module name="EmptyCatchBlock"/>
                <module name="EqualsHashCode"/>
                <module name="FallThrough"/>
                <module name="Indentation"/>
                <module name="MethodName"/>
                <module name="ModifierOrder"/>
                <module name="NeedBraces"/>
                <module name="SimplifyBooleanExpression"/>
                <module name="StringLiteralEquality"/>
                <module name="UnusedImports"/>
                <module name="UnusedLocalVariable"/>
              </module>
            </module>
          </checkstyleRules>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
