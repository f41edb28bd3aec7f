package server

import _ "coordd/server/internal/stdlog" // keeps the host's standard logger
