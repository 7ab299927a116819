# Configuration of the millrace service. To apply changes, run: systemctl restart millrace
#
# "millrace config sample" prints all settings with their defaults. Secrets can also be set in
# /etc/millrace/environment, for example MILLRACE_REQUIREPASS=...

dir: /var/lib/millrace

# Above this limit, commands that need more memory are rejected. Without a limit, the OOM killer would terminate the node instead.
maxmemory: 75%

# Address for client connections. To accept remote clients, also set a password.
addr: 127.0.0.1:6379
#addr: ":6379"
#requirepass: "..."

# To form a cluster, use the next three lines on all three nodes, and a different cluster-advertise on each.
#cluster-addr: ":7379"
#cluster-secret: "..."
#join: "node1:7379,node2:7379,node3:7379"
#cluster-advertise: "node1:7379"

# Automatic backups, to a directory or an S3-compatible object store.
#backup-to: /var/backups/millrace
#backup-every: 24h
# Continuously archive the log to the same location, for point-in-time recovery.
#backup-log: yes
