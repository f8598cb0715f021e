# shellcheck shell=sh
# What both package formats do with the units. The script that includes this file defines `control VERB UNIT…`, which
# runs systemctl as its distribution wants, and `is_left_over FILE`.

units=/usr/lib/systemd/system
wanted=/etc/systemd/system/multi-user.target.wants
services='ekiden-master ekiden-agent ekiden-lb ekiden-dns'
# The names that the original packages give to the services. Each is an alias, so that its state is that of the real
# unit. The links are made here rather than packaged, since another package may own a file of the same name.
other_names='mesos-master marathon zookeeper mesos-slave'

has_systemd() {
    [ -d /run/systemd/system ]
}

reload_units() {
    if has_systemd; then systemctl daemon-reload || true; fi
}

service_named() {
    if [ "$1" = mesos-slave ]; then echo ekiden-agent; else echo ekiden-master; fi
}

is_alias() {
    case $(readlink "$1") in ekiden-*.service) ;; *) return 1 ;; esac
}

# Earlier packages made a unit of its own for each name, which began with this comment.
is_ours() {
    is_alias "$1" || grep -qs '^# Part of the package ekiden' "$1"
}

# Whether the administrator or another package has a service of this name.
is_taken() {
    for folder in /etc/init.d /etc/rc.d/init.d; do
        if [ -e "$folder/$1" ] && ! is_left_over "$folder/$1"; then return 0; fi
    done
    for folder in /etc/systemd/system /usr/local/lib/systemd/system /lib/systemd/system "$units"; do
        if [ -f "$folder/$1.service" ] && ! is_ours "$folder/$1.service"; then return 0; fi
    done
    return 1
}

drop_name() {
    if is_ours "$units/$1.service"; then rm "$units/$1.service"; fi
    # These tied the units of earlier packages to the real ones.
    rm -f "$units"/ekiden-*.service.d/"$1.conf"
    rmdir "$units"/ekiden-*.service.d 2>/dev/null || true
}

yield_names() {
    for name in $other_names; do
        is_taken "$name" || continue
        if is_ours "$units/$name.service"; then
            echo "ekiden: $name is the service of another package now; start it with: systemctl restart $name"
        fi
        drop_name "$name"
    done
}

# Links the free names, and lists in `interrupted` the services that had to stop for that: if systemd still knows a unit
# of such a name when it reloads, it takes that unit's state for the state of the real one.
take_names() {
    interrupted=
    for name in $other_names; do
        if is_taken "$name" || is_alias "$units/$name.service"; then continue; fi
        service=$(service_named "$name")
        if has_systemd; then
            case $(systemctl is-active "$service.service") in
            active | activating) interrupted="$interrupted $service" ;;
            esac
            systemctl stop "$service.service" "$name.service" 2>/dev/null || true
            systemctl reset-failed "$name.service" 2>/dev/null || true
        fi
        drop_name "$name"
        ln -sf "$service.service" "$units/$name.service"
        if [ -L "$wanted/$name.service" ]; then
            rm "$wanted/$name.service"
            ln -sf "$units/$service.service" "$wanted/$service.service"
        fi
    done
}

# Runs once the files of an installation or an upgrade are in place. Containers and commands keep running meanwhile.
set_up_services() {
    if command -v systemd-sysusers >/dev/null; then systemd-sysusers ekiden.conf; fi
    yield_names
    take_names
    has_systemd || return 0
    reload_units
    for service in $services; do
        case "$interrupted " in
        *" $service "*) systemctl start "$service.service" || true ;;
        *) control try-restart "$service.service" || true ;;
        esac
    done
}

say_how_to_start() {
    echo 'ekiden: nothing is started yet. For a new cluster, run: ekiden init'
    echo 'ekiden: with settings of your own, run: systemctl enable --now ekiden-master ekiden-agent'
}

stop_services() {
    if has_systemd; then
        control stop ekiden-lb.service ekiden-dns.service ekiden-agent.service ekiden-master.service || true
    fi
}

# Runs once the files are gone.
forget_services() {
    for name in $other_names; do drop_name "$name"; done
    reload_units
    if [ -d /var/lib/ekiden/agent ]; then
        echo 'ekiden: containers and commands that the agent has started keep running'
    fi
}

# Removes the links of `systemctl enable` that lead nowhere now.
disable_services() {
    for name in $services $other_names; do
        if [ -L "$wanted/$name.service" ] && [ ! -e "$wanted/$name.service" ]; then rm "$wanted/$name.service"; fi
    done
}
