# shellcheck shell=bash
# The steps that .ci/run and .ci/search share. Both source this file from the repository's root.

# Runs a command, and says how long it took.
stage() {
  local started=$SECONDS code=0
  echo "== $*"
  "$@" || code=$?
  echo "== $*: $((SECONDS - started)) s, exit code $code"
  return "$code"
}

# The tests start servers and a browser from these programs. Without them, tests would be skipped.
install_programs() {
  local missing=() sudo=()
  compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || missing+=(postgresql)
  PATH=$PATH:/usr/sbin command -v mariadbd >/dev/null || missing+=(mariadb-server)
  command -v redis-server >/dev/null || missing+=(redis-server)
  command -v chromium >/dev/null || missing+=(chromium)
  ((${#missing[@]} > 0)) || return 0
  ((EUID == 0)) || sudo=(sudo --non-interactive)
  "${sudo[@]}" apt-get update -qq &&
    "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive \
      apt-get install -qq -y --no-install-recommends "${missing[@]}"
}

# Installs the package $2 from conda-forge into the folder $1.
install_from_conda() {
  timeout 300 micromamba create -q -y -p "$1" --override-channels -c conda-forge "$2" >/dev/null
}

# The tests of S3 start this server. Debian does not have it.
install_seaweedfs() {
  if command -v weed >/dev/null; then return; fi
  if ! command -v micromamba >/dev/null; then
    echo 'The tests with S3 are skipped: neither weed nor micromamba is installed.'
    return
  fi
  install_from_conda "$downloads/seaweedfs" seaweedfs=4.18
}

install_all() {
  local programs driver seaweedfs
  echo "node $(node --version), npm $(npm --version)"
  stage install_programs &
  programs=$!
  stage install_seaweedfs &
  seaweedfs=$!
  PATH=$PATH:$downloads/seaweedfs/bin
  # The driver for SQLite may have to be compiled, so npm test does not install it by itself.
  # Optimizing it would take minutes.
  CFLAGS=-O0 CXXFLAGS=-O0 stage npm ci --prefix test/databases &
  driver=$!
  stage npm ci
  wait "$driver"
  wait "$programs"
  wait "$seaweedfs"
}

downloads=$(mktemp -d)
trap 'rm -rf "$downloads"' EXIT
