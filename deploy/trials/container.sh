#!/bin/bash
# Runs the image as a container of a pod: unprivileged, on a read-only root without a shell. Run it in a new mount namespace.
#
#   container.sh DIR SPEC POD [ARGUMENT...]
#
# DIR has the image and the volumes. The lines of DIR/SPEC.spec are "user UID:GID", "env NAME=VALUE", "arg ARGUMENT" and
# "mount VOLUME PATH ro|rw".
set -euo pipefail
dir=$1 root=$1/image env=() args=()
mount --bind "$root" "$root"
while read -r kind value path mode; do
  case $kind in
    user) user=$value ;;
    env) env+=("$value") ;;
    arg) args+=("$value") ;;
    mount)
      volume=$dir/volumes/$value
      if [ ! -d "$volume" ]; then # a new file system, with the pod's fsGroup
        install -d -g "${user#*:}" -m 2770 "$volume" "$volume/lost+found"
      fi
      mkdir -p "$root$path"
      mount --bind -o "$mode" "$volume" "$root$path"
      ;;
  esac
done < <(sed "s/\$(POD_NAME)/$3/" "$dir/$2.spec")
mount -o remount,bind,ro "$root"
exec env -i "${env[@]}" "$(command -v chroot)" --userspec="$user" "$root" /millrace "${args[@]}" "${@:4}"
