package commands

// ImportClientName is the connection name of coordd import. Such a connection's FUNCTION
// and keyspace-wide commands cover all groups, even on a cluster port.
const ImportClientName = "coordd-import"
