#!/usr/bin/env bash
# Runs `examples/cluster/slurm.sh` on a real Slurm: four tasks, one of which is killed and sent again. The merged
# results must be those of one machine, byte for byte. It needs root, and the packages in `.ci/install`.
set -euo pipefail
cd "$(dirname "$0")/.."
PROGRAM=$(realpath "${1:?usage: tests/slurm.sh PROGRAM}")
export PROGRAM SEEDS=4000

source tests/require/require.sh
require root test "$(id -u)" -eq 0 || exit 0
require slurmctld || exit 0

desk=$(mktemp -d)
# The daemons write until they have ended, and remove the files with their numbers last.
clean_up() {
  local daemon
  for daemon in slurmctld slurmd; do
    pkill -F "$desk/$daemon.pid" || true
  done
  for _ in $(seq 100); do
    [ -e "$desk/slurmctld.pid" ] || [ -e "$desk/slurmd.pid" ] || break
    sleep 0.1
  done
  rm -rf "$desk" || { sleep 1 && rm -rf "$desk"; } || echo "$desk is left"
}
trap clean_up EXIT
host=$(hostname -s)
cat >"$desk/slurm.conf" <<CONF
ClusterName=test
SlurmctldHost=$host
AuthType=auth/munge
SlurmUser=root
SlurmdUser=root
StateSaveLocation=$desk/state
SlurmdSpoolDir=$desk/spool
SlurmctldPidFile=$desk/slurmctld.pid
SlurmdPidFile=$desk/slurmd.pid
SlurmctldLogFile=$desk/slurmctld.log
SlurmdLogFile=$desk/slurmd.log
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
ReturnToService=2
SchedulerType=sched/builtin
SelectType=select/linear
NodeName=$host CPUs=$(nproc) State=UNKNOWN
PartitionName=all Nodes=$host Default=YES MaxTime=INFINITE State=UP OverSubscribe=FORCE:4
CONF
export SLURM_CONF=$desk/slurm.conf
mkdir -p "$desk/state" "$desk/spool"
start_munge() {
  munge -n >/dev/null 2>&1 && return
  install -d -o munge -g munge /run/munge && { [ -s /etc/munge/munge.key ] || mungekey --create; } &&
    chown munge:munge /etc/munge/munge.key && runuser -u munge -- munged
}
is_idle() {
  for _ in $(seq 30); do
    sinfo -h -o %T 2>/dev/null | grep -q idle && return
    sleep 1
  done
  return 1
}
start_slurm() {
  start_munge && slurmctld -f "$SLURM_CONF" && slurmd -f "$SLURM_CONF" && is_idle && return
  cat "$desk"/*.log
  return 1
}
# Some containers do not let it run, for example because they cannot resolve their own name.
require "a machine on which Slurm starts" start_slurm || exit 0

mkdir "$desk/run"
cp examples/cluster/slurm.sh "$desk/run"
ln -s "$PWD/scenarios" "$desk/run/scenarios"
cd "$desk/run"
mkdir results
scenario=scenarios/paxos/default.json
job=$(sbatch --parsable slurm.sh $scenario)
for _ in $(seq 60); do
  squeue -h -j "${job}_2" -t running 2>/dev/null | grep -q . && break
  sleep 0.2
done
scancel "${job}_2"
timeout 300 sh -c "while squeue -h -j $job 2>/dev/null | grep -q .; do sleep 0.5; done"
# What is missing is noticed.
if "$PROGRAM" merge results >incomplete.txt; then
  echo "merge did not notice that a task is missing"
  exit 1
fi
grep "were requested but not run" incomplete.txt
timeout 300 sbatch --wait --array=2 slurm.sh $scenario
"$PROGRAM" merge results --results merged.json
"$PROGRAM" gate $scenario --seeds $SEEDS --results single.json >/dev/null
cmp merged.json single.json
echo "four tasks of Slurm give the results of one machine"
