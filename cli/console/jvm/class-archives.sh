# shellcheck shell=sh disable=SC2154,SC2034,SC3067
# A part of the launcher. It sets 'archive' to the archive of classes for 'kind', or starts to make it.
# Nothing here may fail or delay the command. With COPPICE_CLASS_ARCHIVES=wait, it first makes both kinds.

# Archives are code. So only this user and root may be able to change their directory, or one above it.
# The check ends at 'trusted', because its writers could also change the jars.
is_private() {
  while [ -n "${1%/*}" ] && [ "${1%/*}" != "$trusted" ]; do set -- "${1%/*}" "$@"; done
  # In a sticky directory such as /tmp, nobody can replace the files of others.
  [ -z "$(find "$@" -prune \( ! -user "$(id -u)" ! -user 0 -o \( -perm -020 -o -perm -002 \) ! -perm -1000 \) 2>&1)" ]
}

# An archive has the time of the jar for which it was made.
is_current() {
  [ -f "$1" ] && [ -O "$1" ] && ! [ "$1" -nt "$jar" ] && ! [ "$1" -ot "$jar" ]
}

# archive_classes wait|background KIND
archive_classes() {
  modules=$vectors # Java refuses a linked archive if its options for modules differ
  [ "$2" = linked ] || modules=
  bash "$jvm/archive-classes" "$1" "$2" "$archives/$2-$build.jsa" "$jar" \
    "$JAVA_HOME/bin/java" "@$jvm/all.args" ${modules:+"$modules"} -cp "$classpath"
}

find_archive() {
  # A build deletes a clone's archives, so root must not leave a directory in somebody else's clone.
  if [ -e "$home/pom.xml" ]; then parent=$cache/lib trusted=$cache/lib; else parent=$cache trusted=$home; fi
  [ -O "$parent" ] || return 0
  archives=$parent/class-archives
  [ -d "$archives" ] || mkdir -m 700 "$archives"
  archives=$(CDPATH='' cd -P "$archives" && pwd) && is_private "$archives" || return 0

  build=$({ cat "$JAVA_HOME/release"; echo "$JAVA_HOME $classpath"; } | cksum)
  build=${build%% *}
  if [ "${COPPICE_CLASS_ARCHIVES-}" = wait ]; then
    archive_classes wait linked &
    archive_classes wait plain
    wait
  fi
  if is_current "$archives/$kind-$build.jsa"; then
    archive=$archives/$kind-$build.jsa
  elif [ -n "$makes_archive" ]; then
    archive_classes background "$kind"
  fi
}

find_archive < /dev/null > /dev/null 2>&1 || true
