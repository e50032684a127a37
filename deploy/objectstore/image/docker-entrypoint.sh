#!/bin/bash
# The entry point of the image. It takes the words of `kontiki-objectstore`, those of MinIO's image,
# or a shell with its arguments. MinIO's chart calls it by this name.
set -eu

# Process 1 gets no signal for which it has no handler, not even its own. A node that hangs on a
# drive could then not end itself. tini passes signals on, and ends with the status of its child.
if [ $$ = 1 ]; then exec tini -- "$0" "$@"; fi

# Not any MINIO_ variable: Kubernetes sets some for a service that is named minio.
has_minio_variables() {
  local name
  for name in MINIO_{ROOT_USER,ACCESS_KEY}{,_FILE} KONTIKI_IMPORT_MINIO \
    MINIO_{ADDRESS,CONFIG_ENV_FILE,DEFAULT_BUCKETS,VOLUMES}; do
    if [ -n "${!name-}" ]; then return 0; fi
  done
  return 1
}

# Bitnami's image has no command, and variables of its own.
serve_without_command() {
  local data=/data folder words=()
  for folder in /bitnami /bitnami/minio /bitnami/minio/data; do
    if mountpoint --quiet "$folder"; then data=/bitnami/minio/data; fi
  done
  export MINIO_VOLUMES="${MINIO_VOLUMES:-${MINIO_DATA_DIR:-$data}}"
  export MINIO_ADDRESS="${MINIO_ADDRESS:-:${MINIO_API_PORT_NUMBER:-9000}}"
  export MINIO_CONSOLE_ADDRESS="${MINIO_CONSOLE_ADDRESS:-:${MINIO_CONSOLE_PORT_NUMBER:-9001}}"
  if [ "${MINIO_SCHEME-}" = https ]; then words=(--certs-dir /certs); fi
  unset MINIO_DATA_DIR MINIO_API_PORT_NUMBER MINIO_CONSOLE_PORT_NUMBER MINIO_SCHEME
  exec kontiki-objectstore server "${words[@]}"
}

if [ $# = 0 ]; then
  if has_minio_variables; then serve_without_command; fi
  set -- start --dir=/data --s3-host=0.0.0.0
fi

# The programs are listed, because `ls`, `rm` and others are commands of the store too.
case "$1" in
  /* | sh | bash | mc | curl | node | kontiki | kontiki-objectstore) exec "$@" ;;
  -*) exec kontiki-objectstore minio "$@" ;;
  *) exec kontiki-objectstore "$@" ;;
esac
