# shellcheck shell=bash disable=SC2034
# What the scripts of a release share. They run in the project's directory, and have $work for temporary files.
set -euo pipefail
caller=$PWD
CDPATH='' cd "$(dirname "${BASH_SOURCE[0]}")/../.."
umask 022
version=$(sed -n 's|^  <version>\(.*\)</version>$|\1|p' pom.xml)
platform=$(uname -s | tr '[:upper:]' '[:lower:]')-$(uname -m)
out=$PWD/target/release
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() {
  echo "$*" >&2
  exit 1
}

use_jdk() {
  . .mvn/find-jdk.sh
  PATH=$JAVA_HOME/bin:$PATH
}

# python_version VERSION: as Python's packages write it.
python_version() {
  echo "${1/-SNAPSHOT/.dev0}"
}

# pull_policy VERSION: a version that was not released is always built.
pull_policy() {
  if [[ $1 = *-SNAPSHOT ]]; then echo build; else echo missing; fi
}

# read_push ARGUMENT ...: sets $push. Nothing is published unless the whole project is a release.
read_push() {
  push=$*
  case $push in
    "") ;;
    --push) deploy/release/check "v$version" ;;
    *) fail "$0 takes only --push, not '$push'." ;;
  esac
}

# Sets $repository, the name of the image, after read_push. Registries accept only lower case.
read_repository() {
  repository=${COPPICE_REPOSITORY:-$(tr '[:upper:]' '[:lower:]' <<< "${GITHUB_REPOSITORY:+ghcr.io/$GITHUB_REPOSITORY}")}
  [[ -n $repository || -z $push ]] || fail "--push needs COPPICE_REPOSITORY, such as ghcr.io/OWNER/coppice."
  repository=${repository:-localhost/coppice}
}

# pack DIRECTORY ARCHIVE: adds the licence. The archive appears as a whole, and its files belong to
# nobody of this machine.
pack() {
  local owner=(--uid 0 --gid 0)
  [[ $(tar --version) != *GNU* ]] || owner=(--owner 0 --group 0)
  cp LICENSE "$1"
  mkdir -p "$(dirname "$2")"
  COPYFILE_DISABLE=1 tar -cf - "${owner[@]}" --numeric-owner -C "$(dirname "$1")" "$(basename "$1")" | gzip -9 > "$2.part"
  mv "$2.part" "$2"
  du -h "$2"
}
