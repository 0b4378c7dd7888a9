# shellcheck shell=sh
# Points JAVA_HOME at a JDK that is new enough, or offers to download one. Source it in the project's directory, or
# name that in coppice_root.
# Looks at JAVA_HOME, at java on the PATH, at earlier downloads, and in the usual places of Linux, macOS, SDKMAN!, asdf
# and jEnv.

coppice_mvn=$(CDPATH='' cd "${coppice_root:-.}/.mvn" && pwd)
coppice_needed=$(sed -n 's/^version \([0-9]*\).*/\1/p' "$coppice_mvn/jdk.txt")

coppice_jdk_is_new_enough() {
  [ -x "$1/bin/javac" ] && [ -r "$1/release" ] || return 1
  coppice_major=$(sed -n 's/^JAVA_VERSION="\{0,1\}\([0-9]*\).*/\1/p' "$1/release")
  [ "${coppice_major:-0}" -ge "$coppice_needed" ]
}

coppice_find_jdk() {
  if [ -n "${JAVA_HOME-}" ] && coppice_jdk_is_new_enough "$JAVA_HOME"; then
    export JAVA_HOME
    return 0
  fi
  coppice_java=$(command -v java 2>/dev/null || true)
  if [ -n "$coppice_java" ]; then
    coppice_java=$(readlink -f "$coppice_java" 2>/dev/null || echo "$coppice_java")
    coppice_candidates=$(dirname "$(dirname "$coppice_java")")
  else
    coppice_candidates=""
  fi
  for coppice_home in "$coppice_candidates" "$coppice_mvn"/jdk/* \
    /usr/lib/jvm/* /usr/java/* /opt/java/* /opt/jdk* \
    /Library/Java/JavaVirtualMachines/*/Contents/Home \
    "${HOME-}"/Library/Java/JavaVirtualMachines/*/Contents/Home \
    "${HOME-}"/.sdkman/candidates/java/* "${HOME-}"/.asdf/installs/java/* "${HOME-}"/.jdks/* \
    "${HOME-}"/.jenv/versions/*; do
    if [ -n "$coppice_home" ] && coppice_jdk_is_new_enough "$coppice_home"; then
      JAVA_HOME=$coppice_home
      export JAVA_HOME
      return 0
    fi
  done
  return 1
}

if ! coppice_find_jdk; then
  "$coppice_mvn/download-jdk" || exit 1
  coppice_find_jdk || {
    echo "$coppice_mvn/jdk is damaged: delete it, and try again." >&2
    exit 1
  }
fi
