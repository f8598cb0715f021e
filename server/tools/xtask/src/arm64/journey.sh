# shellcheck shell=sh
# Runs a master, an agent and a command for ARM64, as root of new namespaces and in an empty folder.

# Ekiden starts itself and its executor, so the kernel must know the emulator. Since Linux 6.7, a user namespace has a
# list of its own. The pattern is the header of a program for ARM64.
mkdir formats
mount -t binfmt_misc none formats || { echo 'a private list of emulators needs Linux 6.7 or later'; exit 1; }
magic='\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\xb7\x00'
mask='\xff\xff\xff\xff\xff\xff\xff\x00\xff\xff\xff\xff\xff\xff\xff\xff\xfe\xff\xff\xff'
printf '%s' ":arm64:M::$magic:$mask:$EMULATOR:FP" > formats/register
ip link set lo up

# Repeats the command after $1 until it succeeds. $1 says what that shows.
expect() {
    what=$1 deadline=$(($(date +%s) + 300))
    shift
    until "$@" > last.log 2>&1; do
        [ "$(date +%s)" -lt $deadline ] || { echo "failed: $what"; cat last.log; exit 1; }
        sleep 1
    done
    echo "ok: $what"
}

# Whether the answer of the URL $1 contains the text $2.
has() {
    curl --silent --show-error --fail --noproxy '*' --max-time 60 "$1" | grep -F -- "$2"
}

start_master() {
    "$EKIDEN" master --config_root="$PWD" --work_dir="$PWD/master" --ip=127.0.0.1 >> master.log 2>&1 &
    master=$!
}

start_agent() {
    # The namespace has a single user, and must not reach the machine's Docker Engine.
    "$EKIDEN" agent --config_root="$PWD" --work_dir="$PWD/agent" --ip=127.0.0.11 --master=127.0.0.1:5050 \
        --no-switch_user --containerizers=mesos --docker_socket="$PWD/no-engine" >> agent.log 2>&1 &
    agent=$!
}

output_has() {
    "$EKIDEN" logs probe | grep -F -- "$1"
}

has_ended() {
    ! kill -0 "$1"
}

start_master
expect 'the master leads' has http://127.0.0.1:8080/v2/apps '"apps"'
start_agent
expect 'the agent is active' has http://127.0.0.1:5050/slaves '"active":true'
for console in 5050/ 8080/ui/; do
    expect "the console at $console is served" has "http://127.0.0.1:$console" '<html'
done

cat > probe.yaml << END
id: probe
cpus: 0.1
mem: 256
cmd: 'echo \$\$ > $PWD/probe.pid; echo "runs on \$($BUSYBOX uname -m)"; exec $BUSYBOX sleep 100000'
healthChecks: [{protocol: COMMAND, command: {value: '$BUSYBOX true'}, intervalSeconds: 6, timeoutSeconds: 5}]
END
expect 'the command line deploys an app' timeout 200 "$EKIDEN" deploy probe.yaml
expect 'the command is healthy' has http://127.0.0.1:8080/v2/apps/probe '"tasksHealthy":1'
expect 'its output says that it runs on ARM64' output_has 'runs on aarch64'
command=$(cat probe.pid)

kill -KILL "$master" "$agent"
wait
start_master
start_agent
expect 'after a crash of both, the agent is back' has http://127.0.0.1:5050/slaves '"active":true'
expect 'the master knows the task again' has http://127.0.0.1:5050/tasks '"state":"TASK_RUNNING"'
expect 'the same command still runs' kill -0 "$command"

expect 'the command line destroys the app' "$EKIDEN" app destroy probe --yes
expect 'the command has ended' has_ended "$command"
