# Sends each signal named on stdin to the application, and SIGKILL when stdin closes, even if the test itself was killed.
# The first line is its process group. $1 is an environment entry that marks descendants which have left it (Linux only).
trap '' HUP INT TERM PIPE
mark=$1
read -r group
echo

signal() {
    [ -z "$group" ] || kill -s "$1" -- "-$group"
    marked=$(grep -lszxF -e "$mark" /proc/[0-9]*/environ)
    for file in $marked; do
        file=${file#/proc/}
        kill -s "$1" "${file%/environ}"
    done
}

while read -r name; do
    signal "$name"
    echo
done
# A process may fork between the search and the signal.
for _ in 1 2 3 4 5; do
    signal KILL
    [ -n "$marked" ] || break
done
