package millracev1_test

import (
	"bytes"
	"fmt"
	"os/exec"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/pluginpb"

	"github.com/millrace-io/millrace/api/apitest"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// root is the module's directory.
const root = "../../.."

func TestGeneratedCodeIsNotStale(t *testing.T) {
	suite.Heavy(t, suite.Gate, "builds and runs the code generators")
	suite.Uncached() // go.mod has the generators' versions
	files, err := generate()
	if err != nil {
		t.Fatal(err)
	}
	apitest.Current(t, root, files)
}

// generate returns the text of each file that is generated from the .proto files, by its path from the module's directory.
func generate() (map[string][]byte, error) {
	files, err := apitest.Files(root)
	if err != nil {
		return nil, err
	}
	out := map[string][]byte{}
	for _, plugin := range []string{"protoc-gen-go", "protoc-gen-go-grpc"} {
		if err := runPlugin(plugin, files, out); err != nil {
			return nil, fmt.Errorf("%s: %w", plugin, err)
		}
	}
	return out, nil
}

// runPlugin adds the files that a plugin of protoc generates. The plugin is a tool of the module.
func runPlugin(name string, files []protoreflect.FileDescriptor, out map[string][]byte) error {
	request := &pluginpb.CodeGeneratorRequest{Parameter: proto.String("paths=source_relative")}
	for _, file := range inOrder(files) {
		request.FileToGenerate = append(request.FileToGenerate, file.Path())
		request.ProtoFile = append(request.ProtoFile, protodesc.ToFileDescriptorProto(file))
	}
	in, err := proto.Marshal(request)
	if err != nil {
		return err
	}
	var answer, trouble bytes.Buffer
	cmd := exec.Command("go", "tool", name)
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = root, bytes.NewReader(in), &answer, &trouble
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%w: %s", err, trouble.Bytes())
	}
	response := new(pluginpb.CodeGeneratorResponse)
	if err := proto.Unmarshal(answer.Bytes(), response); err != nil {
		return err
	}
	if response.Error != nil {
		return fmt.Errorf("%s", *response.Error)
	}
	for _, file := range response.File {
		out["api/"+file.GetName()] = []byte(file.GetContent())
	}
	return nil
}

// inOrder puts each file after those that it imports, as plugins require.
func inOrder(files []protoreflect.FileDescriptor) (out []protoreflect.FileDescriptor) {
	var add func(protoreflect.FileDescriptor)
	add = func(file protoreflect.FileDescriptor) {
		imports := file.Imports()
		for i := range imports.Len() {
			add(imports.Get(i).FileDescriptor)
		}
		if !slices.ContainsFunc(out, func(had protoreflect.FileDescriptor) bool { return had.Path() == file.Path() }) {
			out = append(out, file)
		}
	}
	for _, file := range files {
		add(file)
	}
	return out
}
