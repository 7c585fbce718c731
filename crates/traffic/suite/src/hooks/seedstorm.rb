# Reports the tests of RSpec and Minitest to seedstorm. It must load in old versions of Ruby too.
module SeedstormHook
  COMMAND = ENV["SEEDSTORM_SUITE"].to_s[/\A\d+/]
  @runs = 0

  # A runner whose internals have changed must still work. Its output and its exit code then count.
  def self.guarded
    yield
  rescue StandardError
    nil
  end

  def self.report(*fields)
    return if @runs > 1 # A test may start a runner itself.

    texts = fields.map { |field| field.to_s.scrub[0, 20_000].tr("\t\n", " \x1e") }
    line = "seedstorm-test\t#{COMMAND}\truby\t#{texts.join("\t")}\n"
    File.open(File.join(__dir__, "sdk.jsonl"), "a") { |file| file.syswrite(line) }
  end

  def self.failure(name, error, message = "#{error.class}: #{error.message}")
    report("failed", name, message, (error.backtrace || []).grep_v(%r{/gems/|/lib/ruby/|/rubygems|^<internal}).join("\n"))
  end

  # This also hides the hook from the programs that tests start.
  def self.start
    @runs += 1
    ENV.delete("SEEDSTORM_SUITE")
    ENV["RUBYOPT"] = ENV["RUBYOPT"].to_s.sub("-r#{__FILE__}", "").strip
    %w[open ready].each { |event| guarded { report(event) } }
  end

  def self.finish
    guarded { report("close") }
    @runs -= 1
  end

  module OfRSpec
    def start(*)
      SeedstormHook.start
      super
    end

    def finish(*)
      SeedstormHook.finish
      super
    end

    # An example without a description gets one only while it runs, so its position tells it from its siblings.
    def seedstorm_description(example)
      position = example.metadata[:description].to_s.empty? ? " [#{example.metadata[:scoped_id]}]" : ""
      "#{example.file_path.sub(%r{\A\./}, '')} > #{example.full_description.strip}#{position}"
    end

    # Equal names are numbered in the order of their definitions, because the examples may run in a random one.
    def seedstorm_name(example)
      @seedstorm_counts ||= Hash.new(0)
      unnamed = example.metadata[:seedstorm_name] ? [] : RSpec.world.all_examples + [example]
      unnamed.each do |each|
        each.metadata[:seedstorm_name] ||= begin
          name = seedstorm_description(each)
          (@seedstorm_counts[name] += 1) > 1 ? "#{name} (#{@seedstorm_counts[name]})" : name
        end
      end
      example.metadata[:seedstorm_name]
    end

    # A file cannot be loaded, or a hook of a group or of the suite has failed.
    def notify_non_example_exception(error, description)
      SeedstormHook.guarded { SeedstormHook.failure("rspec > #{description.lines.first.strip.chomp('.')}", error) }
      super
    end

    { example_started: "start", example_passed: "passed", example_pending: "skipped" }.each do |method, event|
      define_method(method) do |example|
        SeedstormHook.guarded { SeedstormHook.report(event, seedstorm_name(example), example.execution_result.pending_message) }
        super(example)
      end
    end

    def example_failed(example)
      SeedstormHook.guarded { SeedstormHook.failure(seedstorm_name(example), example.execution_result.exception) }
      super
    end
  end

  module OfMinitest
    def start(*)
      SeedstormHook.start
      super
    end

    def report(*)
      SeedstormHook.finish
      super
    end

    def prerecord(group, name)
      SeedstormHook.guarded { SeedstormHook.report("start", "#{group.name}##{name}") }
      super
    end

    def record(result)
      SeedstormHook.guarded do
        name = "#{result.respond_to?(:klass) ? result.klass : result.class.name}##{result.name}"
        error = result.failure
        if error.nil? then SeedstormHook.report("passed", name)
        elsif result.skipped? then SeedstormHook.report("skipped", name, error.message)
        else SeedstormHook.failure(name, error.respond_to?(:error) ? error.error : error)
        end
      end
      super
    end
  end

  WATCHERS = { "RSpec::Core::Reporter" => OfRSpec, "Minitest::CompositeReporter" => OfMinitest }.freeze
  NAME = Module.instance_method(:name)

  if COMMAND
    TracePoint.trace(:end) do |point|
      watcher = WATCHERS[NAME.bind(point.self).call]
      point.self.prepend(watcher) if watcher
    end
  end
end
