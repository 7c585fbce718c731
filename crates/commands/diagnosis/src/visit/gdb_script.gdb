# Going to another instant repeats the run, which may take long.
set remotetimeout 86400
set breakpoint pending on
set remote hardware-watchpoint-limit 4
set remote hardware-watchpoint-length-limit 8
set print thread-events off

# gdb would print a line for each file that it looks for.
define seedstorm-connect
  with confirm off -- pipe target remote ADDRESS | sed '/^Reading .* from remote target/d'
end

define goto
  dont-repeat
  if $argc == 1
    if $_thread == 0
      seedstorm-connect
    end
    monitor goto $arg0
    disconnect
    seedstorm-connect
  else
    help goto
  end
end
document goto
Go to an earlier or later instant of the run.
Usage: goto 2.5s | goto kill-3 | goto "line:some text" | goto violation
end

define processes
  monitor processes
end
document processes
List the processes of the service.
end

define process
  dont-repeat
  monitor process $arg0
  disconnect
  seedstorm-connect
end
document process
Debug another process of the service.
Usage: process ID
end

seedstorm-connect
