# shellcheck shell=bash
# The build of ./run: the server first, and the tools while it runs. Descriptor 9 holds build/run.lock until all are built.
# Meanwhile, tools/placeholder.sh stands in for each program that is missing or out of date.

moldau_make() {
    MOLDAU_RUN_BUILDS=1 nice -n "${niceness:-0}" make -s -j"$(nproc)" "$@"
}

# The placeholder is older than any object, so every later make replaces it.
moldau_placeholder() {
    cp tools/placeholder.sh "$1.tmp"
    touch -t 198001020000 "$1.tmp"
    mv "$1.tmp" "$1"
}

moldau_build_begin() {
    local program
    mkdir -p build
    exec 9>build/run.lock
    if ! flock -n 9; then
        echo "waiting for the build that an earlier ./run has started" >&2
        flock 9
    fi
    for program in build/moldau{,-tools,-experiment}; do
        [ -e "$program" ] || moldau_placeholder "$program"
    done
}

# Reads the lines of make, of which there will be $1, and prints one line of progress.
moldau_progress() {
    local steps=0
    printf 'building the server:'
    while read -r _; do
        steps=$((steps + 1))
        if [ -t 1 ]; then
            printf '\rbuilding the server: %d of %d files' "$steps" "$1"
        elif ((steps * 10 / $1 > (steps - 1) * 10 / $1)); then
            printf ' %d%%' $((steps * 100 / $1))
        fi
    done
    echo
}

moldau_build_server() {
    local program steps
    moldau_make -q all && return
    for program in build/moldau{,-tools,-experiment}; do
        moldau_make -q "$program" || moldau_placeholder "$program"
    done
    if steps=$(moldau_make -n server | grep -c '^echo "  '); then
        moldau_make server | moldau_progress "$steps" >&2
    else
        moldau_make server
    fi
}

moldau_build_tools_behind() {
    if ! moldau_make -q all; then
        echo "building the tools in the background; a command that needs them waits until they are ready" >&2
        # The subshell ends at once, so that the broker does not inherit a child.
        (
            if niceness=10 moldau_make all; then
                echo "the tools are ready" >&2
            else
                echo "moldau: the tools were not built; run make to try again" >&2
            fi >/dev/null &
        )
    fi
    exec 9>&-
}
