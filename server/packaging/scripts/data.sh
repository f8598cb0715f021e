# shellcheck shell=sh
# Finds the data of users on this machine, without the program, which is gone by then. The script that includes this
# file defines `is_shared FOLDER`, which tells whether another installed package has that folder too.

state=/var/lib/ekiden
settings_folders='/etc/mesos /etc/mesos-master /etc/mesos-slave /etc/marathon /etc/ekiden-lb /etc/ekiden-dns'

# Prints the text of every setting, including those in files that a setting names.
settings() {
    text=$(grep -Rhs '' /etc/mesos* /etc/marathon /etc/default/ekiden-* /etc/default/mesos* /etc/default/marathon \
        /etc/sysconfig/marathon /etc/systemd/system/ekiden-* /etc/systemd/system/mesos-* || true)
    printf '%s\n' "$text"
    printf '%s\n' "$text" | sed -n "s|.*file://\(/[^\"']*\).*|\1|p" | while IFS= read -r file; do
        grep -Ihs '' "$file" || true
    done
}

# Prints the folders that may be a work directory, a further disk or a repository. Rather than parse each notation, it
# takes whatever looks like a path, with and without the spaces in it; a wrong guess finds nothing.
places() {
    {
        printf '%s\n' "$state" "$state"/*
        settings | grep -o "/[^\"',;]*" | sed 's/[[:space:]]*$//'
        settings | grep -o "/[^\"',;[:space:]]*"
    } | sed 's|/*$||; /^$/d' | sort -u | while IFS= read -r place; do
        # `ekiden leave` moves a node's files into `left-TIME`.
        for folder in "$place" "$place"/left-*; do
            if [ -d "$folder" ]; then printf '%s\n' "$folder"; fi
        done
    done | sort -u
}

is_filled() {
    [ -n "$(ls -A "$1" 2>/dev/null)" ]
}

# Whether an agent has volumes, snapshots or written copies of folders in this place.
has_volumes() {
    # Other programs have a folder `volumes` too, and the printed command must not name theirs.
    case $1 in
    "$state" | "$state"/*) ;;
    *) [ -d "$1/meta" ] || [ -d "$1/volumes/roles" ] || [ -d "$1/volumes/descriptions" ] || return 1 ;;
    esac
    is_filled "$1/volumes/data" || is_filled "$1/volumes/repositories" || is_filled "$1/volumes/copies"
}

# Whether this place is an agent's `--snapshot_repository`.
has_repositories() {
    for file in "$1"/*/config; do
        if [ -d "${file%/*}/keys" ] && is_filled "${file%/*}/snapshots"; then return 0; fi
    done
    return 1
}

# Whether a master has records of volumes here. The passwords of their snapshots, on whichever machine, are derived from
# the cluster secret, which agents that joined with a token do not have. The second path is that of records which no
# leader has migrated yet.
has_records() {
    [ -f "$1/identity" ] && grep -rqsF -e /marathon/volumes/sets/ -e /marathon-extensions/residences/ "$1/snapshots" "$1/log"
}

# Prints a line for each place that has data of users, or what opens such data.
data_of_users() {
    places | while IFS= read -r place; do
        if has_volumes "$place"; then printf '%s\n' "  $place/volumes: volumes or snapshots"; fi
        if has_repositories "$place"; then printf '%s\n' "  $place: snapshots, which Ekiden never deletes"; fi
        if has_records "$place"; then printf '%s\n' "  $place: the master's records of volumes and their snapshots"; fi
    done
}

# Turns lines into words of a shell command.
as_words() {
    sed "/[^A-Za-z0-9_./-]/{ s/'/'\\\\''/g; s/.*/'&'/; }" | tr '\n' ' ' | sed 's/ $//'
}

# Prints the paths of all settings that belong to no other package.
own_settings() {
    {
        for folder in $settings_folders; do is_shared "$folder" || echo "$folder"; done
        printf '%s\n' /etc/default/ekiden-*
        # People keep files of their own in this folder too.
        if [ -e "$state/nodes" ]; then echo /etc/ekiden/ca.pem; fi
    } | while IFS= read -r path; do
        if [ -e "$path" ]; then printf '%s\n' "$path"; fi
    done
}

# Prints the command that deletes the state folder, the volumes elsewhere, and the paths in the lines of $1.
deletion() {
    # These are parts of volumes that running containers have, Docker's included. `rm` would empty them.
    mounts=$(cut -d ' ' -f 5 /proc/self/mountinfo | grep "^$state/.*subpaths/" | as_words)
    paths=$({
        echo "$state"
        places | grep -v -e "^$state\$" -e "^$state/" | while IFS= read -r place; do
            if has_volumes "$place"; then printf '%s\n' "$place/volumes"; fi
        done
        printf '%s\n' "$1"
    } | sed '/^$/d' | as_words)
    # Other disks that are mounted below these folders belong to somebody else.
    printf '%s\n' "${mounts:+umount -l $mounts && }rm -rf --one-file-system $paths"
}

# If this machine has data of users, says so and succeeds. $1 has the further paths for the command that deletes it.
announce_data() {
    found=$(data_of_users)
    [ -n "$found" ] || return 1
    echo 'ekiden: this machine has data of your applications, which stays, together with the keys and settings:'
    printf '%s\n' "$found"
    echo 'ekiden: once no application uses it and you need none of it, delete it for good with:'
    printf '  %s\n' "$(deletion "$1")"
}
