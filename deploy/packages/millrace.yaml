# The node that runs as the service millrace. After a change: systemctl restart millrace
#
# "millrace config sample" prints all settings with their defaults. What is secret can also stand in
# /etc/millrace/environment, as MILLRACE_REQUIREPASS=...

dir: /var/lib/millrace

# Commands that need more memory get an error. Without a limit the system would end the node instead.
maxmemory: 75%

# Where clients connect. Those of other machines need a password.
addr: 127.0.0.1:6379
#addr: ":6379"
#requirepass: "..."

# Three nodes with the same three lines, and each its own cluster-advertise, become a cluster.
#cluster-addr: ":7379"
#cluster-secret: "..."
#join: "node1:7379,node2:7379,node3:7379"
#cluster-advertise: "node1:7379"

# Backups, in a folder or a store like S3.
#backup-to: /var/backups/millrace
#backup-every: 24h
# The log goes there, too, so that a restore can go to any second.
#backup-log: yes
