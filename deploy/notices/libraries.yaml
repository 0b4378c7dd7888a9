# What Maven's bill of materials and the jars themselves do not say. Licences are SPDX ids.
# Maven fills in its properties.

preface: |
  Third-party software in Coppice

  This file lists the components, and then their licences and notices. Where a licence has a
  placeholder for the copyright, the line in the list applies. jre/legal has further notices of Java.

  The source code is available from:
    pkg:maven   https://central.sonatype.com, by group, name and version
    pkg:deb     the distribution that is named, with 'apt-get source NAME=VERSION'
    openjdk     https://github.com/openjdk/jdk25u, and https://adoptium.net for Temurin
    GCC         https://gcc.gnu.org

# Maven groups whose jars have no licence text, and are not under Apache-2.0.
groups:
  ch.qos.logback: {licenses: [EPL-2.0], copyright: Copyright (c) 1999-2026 QOS.ch}
  com.adobe.xmp: {licenses: [BSD-3-Clause], copyright: Copyright (c) 2009 Adobe Systems Incorporated}
  # It offers MPL-1.1, GPL-2.0-or-later or LGPL-2.1-or-later. Coppice takes the first, and ships the jar unchanged.
  com.github.albfernandez: {licenses: [MPL-1.1], copyright: "Copyright (c) 2001 Netscape Communications Corporation, 2006-2007 Kohei Taketa, 2016-2017 Alberto Fernández"}
  com.github.luben: {licenses: [BSD-2-Clause], copyright: Copyright (c) 2015-present Luben Karavelov}
  com.google.protobuf: {licenses: [BSD-3-Clause], copyright: Copyright (c) Google Inc.}
  com.google.re2j: {licenses: [BSD-3-Clause], copyright: Copyright (c) 2009 The Go Authors}
  com.samskivert: {licenses: [BSD-3-Clause], copyright: Copyright (c) 2010 Michael Bayne}
  com.twelvemonkeys.common: {licenses: [BSD-3-Clause], copyright: Copyright (c) 2008-2020 Harald Kuhr}
  com.twelvemonkeys.imageio: {licenses: [BSD-3-Clause], copyright: Copyright (c) 2008-2020 Harald Kuhr}
  net.sf.jopt-simple: {licenses: [MIT], copyright: "Copyright (c) 2004-2015 Paul R. Holser, Jr."}
  net.sourceforge.argparse4j: {licenses: [MIT], copyright: Copyright (c) 2011 Tatsuhiro Tsujikawa}
  org.jline: {licenses: [BSD-3-Clause], copyright: Copyright (c) 2002-2025 the original author or authors of JLine}
  org.pcollections: {licenses: [MIT], copyright: Copyright (c) 2008 Harold Cooper and 2015 The pcollections Authors}
  org.reactivestreams: {licenses: [MIT-0]}

# Copies of other libraries inside a jar, by its artifact id. The nightly scan sees only those with a purl.
inside:
  coppice-registry-client:
    - {name: kafka-schema-registry-client, purl: "pkg:maven/io.confluent/kafka-schema-registry-client@7.5.3", licenses: [Apache-2.0]}
    - {name: common-utils, purl: "pkg:maven/io.confluent/common-utils@7.5.3", licenses: [Apache-2.0]}
    # Confluent calls its build 7.5.3-ccs, but advisories know only Apache's versions.
    - {name: kafka-clients, purl: "pkg:maven/org.apache.kafka/kafka-clients@3.5.0", description: Confluent's build 7.5.3-ccs of Kafka 3.5, licenses: [Apache-2.0]}
    - {name: guava, purl: "pkg:maven/com.google.guava/guava@32.0.1-jre", licenses: [Apache-2.0]}
  coppice-page:
    - {name: echarts, purl: "pkg:npm/echarts@${echarts.version}", licenses: [Apache-2.0], copyright: Copyright (c) The Apache Software Foundation}
    - {name: zrender, licenses: [BSD-3-Clause], copyright: Copyright (c) 2013 Baidu Inc.}
    - {name: tslib, licenses: [0BSD], copyright: Copyright (c) Microsoft Corporation}
    - {name: d3, licenses: [BSD-3-Clause], copyright: Copyright (c) 2010-2016 Mike Bostock}
    - {name: lit-html, purl: "pkg:npm/lit-html@${lit-html.version}", licenses: [BSD-3-Clause], copyright: Copyright (c) 2017 Google LLC}
  guava: # ND4J's
    - {name: guava, purl: "pkg:maven/com.google.guava/guava@30.1.1-jre", licenses: [Apache-2.0]}
  kafka-clients:
    - {name: opentelemetry-proto, licenses: [Apache-2.0]}
    - {name: protobuf-java, licenses: [BSD-3-Clause], copyright: Copyright (c) Google Inc.}
  prometheus-metrics-exposition-formats:
    - {name: protobuf-java, licenses: [BSD-3-Clause], copyright: Copyright (c) Google Inc.}
  netty-common:
    - {name: JCTools, licenses: [Apache-2.0]}
  lz4-java:
    - {name: LZ4 and xxHash, licenses: [BSD-2-Clause], copyright: Copyright (c) 2011-2020 Yann Collet}
  snappy-java:
    - {name: Snappy, licenses: [BSD-3-Clause], copyright: Copyright (c) 2011 Google Inc.}
    - {name: Bitshuffle, licenses: [MIT], copyright: Copyright (c) 2014 Kiyoshi Masui}
  zstd-jni:
    - {name: Zstandard, licenses: [BSD-3-Clause], copyright: "Copyright (c) Meta Platforms, Inc. and affiliates"}
  rocksdbjni: # also links LZ4, Snappy and Zstandard, which are listed above
    - {name: LevelDB, licenses: [BSD-3-Clause], copyright: Copyright (c) 2011 The LevelDB Authors}
    - {name: bzip2, licenses: [bzip2-1.0.6], copyright: Copyright (c) 1996-2019 Julian R Seward}
    - {name: zlib, licenses: [Zlib], copyright: Copyright (c) Jean-loup Gailly and Mark Adler}
  nd4j-native:
    - {name: GCC libgomp, licenses: [GPL-3.0-or-later], copyright: "Free Software Foundation, with https://www.gnu.org/licenses/gcc-exception-3.1"}
  openblas:
    - {name: OpenBLAS, licenses: [BSD-3-Clause], copyright: Copyright (c) 2011-2014 The OpenBLAS Project}
    - name: LAPACK
      licenses: [BSD-3-Clause-Open-MPI]
      copyright: Copyright (c) The University of Tennessee and The University of Tennessee Research Foundation, The University of California Berkeley, The University of Colorado Denver
    - {name: GCC libgcc and libgfortran, licenses: [GPL-3.0-or-later], copyright: "Free Software Foundation, with https://www.gnu.org/licenses/gcc-exception-3.1"}
    - {name: GCC libquadmath, licenses: [LGPL-2.1-or-later]}
